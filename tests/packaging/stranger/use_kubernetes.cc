// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/kubernetes/kubernetes_options.h"
#include "trivet/adapters/kubernetes/kubernetes_versioned_store.h"

int main() {
  trivet::KubernetesOptions options;
  options.server = "https://127.0.0.1";
  if (trivet::KubernetesVersionedStore::Open(options).ok()) return 1;
  options.name_space = "shop";
  return trivet::KubernetesVersionedStore::Open(options).ok() ? 0 : 1;
}
