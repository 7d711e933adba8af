// SPDX-License-Identifier: Apache-2.0

#include "trivet/parts/node/node.h"

int main() { return trivet::Node::Open({}).ok() ? 0 : 1; }
