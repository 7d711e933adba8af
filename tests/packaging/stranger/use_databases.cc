// SPDX-License-Identifier: Apache-2.0

#include "trivet/adapters/databases/databases.h"

int main() { return trivet::Databases({}, {}).Recover().ok() ? 0 : 1; }
