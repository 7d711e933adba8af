// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/s3/s3_options.h"
#include "trivet/adapters/s3/s3_versioned_store.h"

int main() {
  trivet::S3Options options;
  options.endpoint = "https://127.0.0.1";
  options.credentials = {"key", "secret"};
  if (trivet::S3VersionedStore::Open(options).ok()) return 1;
  options.bucket = "locks";
  return trivet::S3VersionedStore::Open(options).ok() ? 0 : 1;
}
