// SPDX-License-Identifier: Apache-2.0
//
// examples/06_shop as a program: ring, lock and txn together.

#include <csignal>
#include <filesystem>
#include <fstream>
#include <ios>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/process.h"
#include "tests/support/sqlite_file.h"
#include "tests/support/temp_dir.h"

namespace trivet {
namespace shop_test {
namespace {

using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;

constexpr char kOrders[] =
    "order_id,customer,sku,quantity,unit_price_cents\n"
    "1,ann,tea,2,150\n"
    "2,\"Zo\u00EB \"\"B\"\", Jr.\",tea,1,150\n"
    "3,ann,gold,1,300001\n"
    "4,cy,salt,2001,0\n";
constexpr char kTally[] =
    "cents paid: 450, insufficient funds: 1, out of stock: 1, sold: 2\n"
    "audit: passed\n";

struct ShopTest : ::testing::Test {
  ShopTest() { Write(kOrders); }

  void Write(const std::string& text) const {
    std::ofstream(orders, std::ios::binary) << text;
  }
  std::unique_ptr<Process> Start(const Words& flags = {}) const {
    Words words = {(SHOP_FOLDER "/shop"), "--orders", orders, "--data", data};
    words.insert(words.end(), flags.begin(), flags.end());
    return std::make_unique<Process>(words);
  }
  std::string Run(int status, const Words& flags = {}) const {
    const auto shop = Start(flags);
    EXPECT_EQ(shop->Status(), status) << shop->said();
    return shop->said();
  }
  void ChangeEveryLedger(const std::string& sql) const {
    for (const char* const node : {"/node-1.db", "/node-2.db", "/node-3.db"})
      EXPECT_EQ(SqliteFile(data + node).Run(sql), "");
  }

  const TempDir folder{WhereSyncsAreCheap()};
  std::string orders = folder.Sub("orders.csv");
  const std::string data = folder.Sub("100% data?#");
};

TEST_F(ShopTest, SellsEachOrderOnceHoweverOftenItRuns) {
  for (int run = 0; run < 2; ++run) {
    EXPECT_THAT(
        Run(0, {"--in-flight", "1"}),
        AllOf(HasSubstr("its standby took over"), HasSubstr("node-2 stopped"),
              HasSubstr("1 left account:ann=299700 stock:tea=1998\n"),
              EndsWith(kTally)));
  }
  EXPECT_THAT(Run(0, {"--audit"}), EndsWith("audit: passed\n"));
}

// The folder accepts only the same orders, so each form gives exactly those.
TEST_F(ShopTest, ReadsFilesAsPeopleSaveThem) {
  Run(0);
  const std::string plain = kOrders;
  for (const std::string& text :
       {"\xEF\xBB\xBF" + plain, plain + "\n\n,,,,\n",
        plain.substr(0, plain.size() - 1),
        absl::StrReplaceAll(plain, {{", Jr", ", Jr"}, {",", " , "}}),
        absl::StrReplaceAll(plain, {{"\n", "\r\n"}}),
        absl::StrReplaceAll(
            plain, {{"order_id", "\"order_id\""}, {"ann", "\"ann\""}})}) {
    Write(text);
    EXPECT_THAT(Run(0, {"--audit"}), HasSubstr(": 4 orders, 0 lines skipped"))
        << text;
  }
}

TEST_F(ShopTest, RefusesOtherFormsWithTheLineAndTheCause) {
  const auto with = [](const char* part, const char* other) {
    return absl::StrReplaceAll(kOrders, {{part, other}});
  };
  const std::pair<std::string, const char*> cases[] = {
      {with(",", ";"), "line 1: the header must be"},
      {with("\n", "\r"), "line 1: the header must be"},
      {with("customer,sku", "sku,customer"), "line 1: the header must be"},
      {"1,ann,tea,2,150\n", "line 1: the header must be"},
      {with("3,ann", "3,ann\u00A0"), "line 4: a no-break"},
      {with("gold", "caf\xE9"), "line 4: the text is not UTF-8"},
      {"", "is empty"}};
  for (const auto& [text, cause] : cases) {
    Write(text);
    EXPECT_THAT(Run(2), HasSubstr(cause)) << text;
  }
  EXPECT_FALSE(std::filesystem::exists(data));
}

TEST_F(ShopTest, NamesBadLines) {
  Write(absl::StrCat(kOrders,
                     "1,dan,tea,1,1\n5,dan,tea,two,1\n6,dan,\"tea,1,1\n7,dan\n",
                     "8,dan,tea,4611686018427387904,4\n9,,tea,1,1\n10,dan,tea,"
                     "1,1.50\n11,d\"an,tea,1,1\n"));
  EXPECT_THAT(Run(2), HasSubstr("less than half of"));
  EXPECT_FALSE(std::filesystem::exists(data));
  std::ofstream(orders, std::ios::app)
      << "12,cy,salt,2001,0\n13,cy,salt,2001,0\n14,cy,salt,2001,0\n15,cy,salt,"
         "2001,0\n";
  EXPECT_THAT(
      Run(0),
      AllOf(
          HasSubstr("8 orders, 8 lines skipped\n"
                    "  line 6: order_id 1 was used on line 2\n"
                    "  line 7: quantity \"two\" is not a whole number from 1\n"
                    "  line 8: a quote is not closed on this line\n"
                    "  line 9: 2 fields instead of 5\n"
                    "  line 10: the amount does not fit into 64 bits\n"
                    "  line 11: customer must have 1 to 64 bytes and no "
                    "control character\n"
                    "  line 12: unit_price_cents \"1.50\" is not a whole "
                    "number from 0\n"
                    "  line 13: a quote inside a field that is not quoted\n"),
          EndsWith("out of stock: 5, sold: 2\naudit: passed\n")));
}

TEST_F(ShopTest, RefusesWrongInputBeforeItWrites) {
  EXPECT_THAT(Run(2, {"--in-flight", "0"}), HasSubstr("from 1 to 4096"));
  EXPECT_THAT(Run(2, {"--nope"}), HasSubstr("no option --nope"));
  EXPECT_THAT(Run(2, {"--seed"}), HasSubstr("needs a value"));
  EXPECT_THAT(Run(2, {"--opening-balance", "9223372036854775807"}),
              HasSubstr("the limit is"));
  EXPECT_THAT(Run(2, {"--orders", folder.Sub("no")}),
              HasSubstr("No such file"));
  EXPECT_THAT(Run(2, {"--orders", folder.path()}), HasSubstr("Is a directory"));
  Write(std::string("\xFF\xFEo\0r\0", 6));
  EXPECT_THAT(Run(2), HasSubstr("line 1: the text is not UTF-8"));
  const std::string header =
      "order_id,customer,sku,quantity,unit_price_cents\n";
  for (const char* const price : {"1.500", "\"1,500\"", "1.5E+02", "-1"}) {
    Write(absl::StrCat(header, "1,ann,tea,2,", price, "\n"));
    EXPECT_THAT(Run(2), HasSubstr("is not a whole number")) << price;
  }
  EXPECT_FALSE(std::filesystem::exists(data));
}

TEST_F(ShopTest, TakesEveryFlagOfTheEarlierShop) {
  const Words flags = {"--leases",
                       "sqlite://" + folder.Sub("leases.db"),
                       "--opening-balance",
                       "300",
                       "--opening-stock",
                       "3",
                       "--in-flight",
                       "4",
                       "--lease-ms",
                       "60000",
                       "--seed",
                       "2",
                       "--progress",
                       "1"};
  EXPECT_THAT(Run(0, flags),
              AllOf(HasSubstr("3 of 4 orders"), HasSubstr("node-3 stopped"),
                    EndsWith(kTally)));
  EXPECT_THAT(Run(2), HasSubstr("opening balance 300, opening stock 3; you"));
  EXPECT_THAT(Run(0, {"--help"}), HasSubstr("--audit"));
}

TEST_F(ShopTest, LeavesOtherFoldersAlone) {
  std::filesystem::create_directories(data + "/photos");
  EXPECT_THAT(Run(2), HasSubstr("holds photos"));
  std::filesystem::remove(data + "/photos");
  EXPECT_TRUE(std::filesystem::is_empty(data));
}

TEST_F(ShopTest, StopsIfAFileIsLost) {
  Run(0);
  for (const char* const name : {"/node-2.db", "/logs/node-1", "/logs/shop"}) {
    std::filesystem::rename(data + name, folder.Sub("aside"));
    EXPECT_THAT(Run(3), AllOf(HasSubstr(name), HasSubstr("disk is mounted")));
    std::filesystem::rename(folder.Sub("aside"), data + name);
  }
  EXPECT_THAT(Run(0), EndsWith(kTally));
}

TEST_F(ShopTest, TheAuditFindsEachKindOfDamage) {
  Run(0);
  std::filesystem::copy(data, folder.Sub("good"),
                        std::filesystem::copy_options::recursive);
  const std::vector<std::pair<std::string, std::string>> damages = {
      {"UPDATE item SET amount = amount + 1 WHERE name = 'account:cy'",
       "account:cy differs"},
      {"UPDATE item SET earned = 449 WHERE name = 'stock:tea'",
       "stock:tea differs"},
      {"DELETE FROM item WHERE name = 'stock:gold'", "stock:gold differs"},
      {"UPDATE item SET amount = -1", "is overdrawn"},
      {"UPDATE item SET held = 1", "is still held"},
      {"INSERT OR IGNORE INTO item VALUES ('account:cy', 300000, 0, 0)",
       "on two nodes"},
      {"DELETE FROM sale WHERE item = 'account:ann'", "order 1 is half done"},
      {"INSERT INTO sale SELECT * FROM sale", "order 1 was sold twice"},
      {"DELETE FROM sale WHERE order_id = '2'", "order 2 could be filled"}};
  for (const auto& [sql, finding] : damages) {
    ChangeEveryLedger(sql);
    EXPECT_THAT(Run(1, {"--audit"}),
                AllOf(HasSubstr(finding), EndsWith("audit: FAILED\n")));
    std::filesystem::remove_all(data);
    std::filesystem::copy(folder.Sub("good"), data,
                          std::filesystem::copy_options::recursive);
  }
  ChangeEveryLedger("DELETE FROM sale WHERE order_id = '2'");
  EXPECT_THAT(Run(1),
              HasSubstr("order 2 is not stored as the customer was told"));
}

using ShopKillTest = ShopTest;

TEST_F(ShopKillTest, PassesItsAuditAfterTwentyKills) {
  orders = SHOP_FOLDER "/orders.csv";
  for (int kills = 1; kills <= 20; ++kills) {
    const auto shop = Start({"--progress", "900"});
    shop->AwaitSaying(absl::StrCat("\n", 900 * kills, " of 20000"));
    if (kills == 1) {
      shop->Send(SIGSTOP);
      EXPECT_THAT(Run(3), HasSubstr("in use by another shop"));
    }
  }
  EXPECT_THAT(Run(0), EndsWith("audit: passed\n"));
}

}  // namespace
}  // namespace shop_test
}  // namespace trivet
