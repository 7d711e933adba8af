#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Follows the README as an ordinary user with sudo. toolchains.sh starts it as
# root inside a throw-away Debian that has the sources in /trivet.
set -eu
cd /trivet
if [ "$(id -u)" = 0 ]; then
  useradd --create-home newcomer
  echo 'newcomer ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/newcomer
  chown -R newcomer .
  exec su --login newcomer --command "sh $0"
fi

for command in demo test 'test --tools' install package; do
  start=$(date +%s)
  # shellcheck disable=SC2086  # They are words.
  sh cmake/dev.sh $command
  echo "elapsed: $command $(($(date +%s) - start)) s"
done

sudo apt-get install -y -qq ./build/release/trivet_*.deb
for prefix in /usr/local /usr; do
  copy=$(mktemp -d)
  cp -R examples/03_transfer_money/. "$copy"
  cmake -S "$copy" -B "$copy/build" -G Ninja -DCMAKE_PREFIX_PATH="$prefix"
  cmake --build "$copy/build"
  "$copy/build/transfer_money"
  "$prefix/bin/trivet" lock run nightly -- true
done
sh cmake/dev.sh uninstall
[ -z "$(find /usr/local -name '*trivet*')" ]
