// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/databases/databases.h"

int main() { return trivet::Databases({}, {}).Recover().ok() ? 0 : 1; }
