// SPDX-License-Identifier: Apache-2.0
//
// PostgresLockBackend and somebody who talks like PostgreSQL, but says
// anything: whatever that is, each question is answered, and nobody crashes or
// hangs.

#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "src/internal/backoff.h"
#include "src/internal/random.h"
#include "tests/support/nonsense_server.h"
#include "trivet/adapters/postgres/postgres_lock_backend.h"
#include "trivet/adapters/postgres/postgres_options.h"

// libpq itself loses a description of rows, which it has not handed out, when
// what should follow does not. That ours are freed, every other test shows.
extern "C" const char* __lsan_default_suppressions();
extern "C" const char* __lsan_default_suppressions() {
  return "leak:PQmakeEmptyPGresult";
}

namespace trivet {
namespace {

std::string Int(uint32_t value, int bytes) {
  std::string text;
  for (int i = bytes - 1; i >= 0; --i) {
    text.push_back(static_cast<char>(value >> (8 * i)));
  }
  return text;
}

// PostgreSQL, "Message Formats".
std::string Message(char type, const std::string& body) {
  return type + Int(static_cast<uint32_t>(body.size()) + 4, 4) + body;
}

std::string Text(std::string_view text) { return std::string(text) + '\0'; }

const std::string& Welcome() {
  static const auto& welcome =
      *new std::string(Message('R', Int(0, 4)) +
                       Message('S', Text("server_version") + Text("15.0")) +
                       Message('S', Text("in_hot_standby") + Text("off")) +
                       Message('K', Int(7, 4) + Int(8, 4)) + Message('Z', "I"));
  return welcome;
}

std::string Row(const std::string& value, uint32_t format) {
  return Message('T', Int(1, 2) + Text("token") + Int(0, 4) + Int(0, 2) +
                          Int(20, 4) + Int(8, 2) + Int(0, 4) + Int(format, 2)) +
         Message('D', Int(1, 2) + Int(static_cast<uint32_t>(value.size()), 4) +
                          value);
}

const std::vector<std::string>& Words() {
  static const auto& words = *new std::vector<std::string>{
      Message('1', ""),
      Message('2', ""),
      Message('3', ""),
      Message('n', ""),
      Message('s', ""),
      Message('I', ""),
      Message('t', Int(0, 2)),
      Message('C', Text("COMMIT")),
      Message('C', Text("ROLLBACK")),
      Message('C', Text("SELECT 1")),
      Message('C', ""),
      Message('Z', "I"),
      Message('Z', "T"),
      Message('Z', "E"),
      Message('G', Int(0, 1) + Int(0, 2)),
      Message('H', Int(0, 1) + Int(0, 2)),
      Message('W', Int(0, 1) + Int(0, 2)),
      Message('A', Int(7, 4) + Text("trivet_1") + Text("")),
      Message('N', 'S' + Text("WARNING") + 'C' + Text("01000") + '\0'),
      Message('E', 'C' + Text("42P01") + 'M' + Text("gone") + '\0'),
      Message('E', 'C' + Text("40001") + 'M' + Text("again") + '\0'),
      Message('E', std::string(1, '\0')),
      Message('E', "x"),
      Message('D', Int(9, 2)),
      Message('D', Int(1, 2) + Int(0xffffffff, 4)),
      Row("12345678", 1),
      Row("1", 1),
      Row("12345678", 0),
      Message('T', Int(0, 2)) + Message('D', Int(0, 2)),
      Message('T', Int(0xffff, 2)),
      std::string("C\0\0\0\1", 5),
      std::string("D\x7f\xff\xff\xff", 5),
      "HTTP/1.1 400 Bad Request\r\n\r\n",
  };
  return words;
}

// To what it has heard the `heard`-th time, from 0 on.
std::string Say(internal::SplitMix64* random, int heard) {
  if (heard == 0 && random->Next() % 8 != 0) return Welcome();
  if ((heard == 1 || heard == 2) && random->Next() % 8 != 0) {
    const std::string row =
        random->Next() % 8 == 0
            ? Message('T', Int(0, 2)) + Message('D', Int(0, 2))
            : Row("7", 0);
    return row + Message('C', Text("SELECT 1")) + Message('Z', "I");
  }
  std::string said;
  for (uint64_t i = random->Next() % 16; i > 0; --i) {
    said += Words()[random->Next() % Words().size()];
  }
  return said;
}

TEST(PostgresNonsenseTest, EachQuestionIsAnswered) {
  const uint64_t seed = internal::RandomSeed();
  std::fprintf(stderr, "seed %llu\n", static_cast<unsigned long long>(seed));
  const NonsenseServer server(
      seed, [](internal::SplitMix64* random, int heard, std::string_view) {
        return Say(random, heard);
      });
  PostgresOptions options;
  options.connection =
      "host=127.0.0.1 user=postgres sslmode=disable gssencmode=disable port=" +
      std::to_string(server.port());
  options.answer_timeout = absl::Milliseconds(20);
  EXPECT_GT(
      CountFailures(500, [&] { return *PostgresLockBackend::Open(options); }),
      500);
}

}  // namespace
}  // namespace trivet
