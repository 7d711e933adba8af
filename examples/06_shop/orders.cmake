# SPDX-License-Identifier: Apache-2.0
# Defines the target shop_orders, which writes orders.csv to the build folder.
find_program(AWK NAMES awk mawk gawk REQUIRED)
add_custom_command(
  OUTPUT orders.csv
  COMMAND ${AWK} -f ${CMAKE_CURRENT_LIST_DIR}/orders.awk > orders.csv
  DEPENDS ${CMAKE_CURRENT_LIST_DIR}/orders.awk)
add_custom_target(shop_orders DEPENDS orders.csv)
