// SPDX-License-Identifier: Apache-2.0
//
// An operator follows the runbook for moved data. It needs PostgreSQL, because
// a moved file needs no command.

#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/adapters/postgres/servers/postgres_test_support.h"
#include "tests/parts/roles/account.h"
#include "tests/servers/postgres_server.h"
#include "tests/support/real_time.h"
#include "tests/support/runbook.h"
#include "tests/support/temp_dir.h"
#include "trivet/adapters/inprocess/inprocess_transport.h"
#include "trivet/adapters/postgres/postgres_resource.h"
#include "trivet/adapters/thread/thread_executor.h"
#include "trivet/parts/roles/elected.h"

namespace trivet {
namespace move_runbook_test {
namespace {

TEST(MoveRunbookTest, AParticipantServesFromACopyOfItsDatabase) {
  const PostgresServer server({"max_prepared_transactions=4"});
  const TempDir folder(WhereSyncsAreCheap());
  const std::string store = "file://" + folder.Sub("logs");
  const auto url_of = [&](const char* database) {
    return absl::StrCat("postgres://postgres@127.0.0.1:", server.port(), "/",
                        database, "?sslmode=disable");
  };
  const auto serve_from = [&](const char* database) {
    const auto threads = ThreadExecutor::Create().value();
    InProcessTransport transport(threads.get());
    const auto data =
        PostgresResource::Open({url_of(database)}, PostgresAccount).value();
    const auto west =
        ElectedParticipant::Start({threads.get(), &transport}, "west",
                                  data.get(), {store, /*create=*/true})
            .value();
    return west->AwaitServing(kPatience);
  };
  ASSERT_EQ(Session(server).Run("CREATE DATABASE shop"), "");
  ASSERT_EQ(serve_from("shop"), absl::OkStatus());

  Runbook book(
      TRIVET_TOOL, "role-moved",
      {{"STORE", store}, {"OLD", url_of("shop")}, {"NEW", url_of("shop2")}},
      R"(\b\d{4,}\b)");  // PostgreSQL's ids.
  book.Run("list");
  ASSERT_EQ(Session(server).Run("CREATE DATABASE shop2 TEMPLATE shop"), "");
  const std::string error = serve_from("shop2").ToString();
  book.ExpectShows("## Symptom", error);
  book.ExpectNamedBy(error);
  book.Run("move");
  EXPECT_EQ(serve_from("shop2"), absl::OkStatus());
  book.Run("list");
}

}  // namespace
}  // namespace move_runbook_test
}  // namespace trivet
