#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
#   sh cmake/ci/servers.sh FOLDER
#
# Unpacks the servers that tests need into FOLDER. They are not installed:
# installing them would enable and start them. Their libraries must be there
# already (servers_packages in packages.sh).
set -eu
to=$1
[ ! -x "$to/usr/sbin/mariadbd" ] || exit 0  # The last one to be added.
rm -rf "${to:?}/usr" "${to:?}/etc" "${to:?}/lib"
[ ! -d "$to" ] || rmdir "$to"
mkdir -p "$to.new"
to=$(cd "$to.new" && pwd)
cd "$to"
apt-get download -qq redis-server redis-tools etcd-server etcd-client \
  postgresql-15 postgresql-client-15 pgbouncer mariadb-server-core
for package in *.deb; do
  dpkg-deb -x "$package" .
  rm "$package"
done
ln -sf redis-check-rdb usr/bin/redis-server  # As in Debian: one program.
mv "$to" "${to%.new}"
