// SPDX-License-Identifier: Apache-2.0
//
// Reads a field of the XML that S3 and its token service reply with.

#ifndef TRIVET_SRC_ADAPTERS_S3_XML_FIELD_H_
#define TRIVET_SRC_ADAPTERS_S3_XML_FIELD_H_

#include <cstddef>
#include <string>

#include "absl/strings/str_replace.h"
#include "trivet/config.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace internal {

// Returns the unescaped text of the first element `name`, or "" if there is
// none. The element must have neither attributes nor children.
inline std::string XmlField(const std::string& xml, const std::string& name) {
  const size_t tag = xml.find("<" + name + ">");
  if (tag == xml.npos) return "";
  const size_t begin = tag + name.size() + 2;
  // MinIO writes the two quotes as numbers.
  return absl::StrReplaceAll(xml.substr(begin, xml.find('<', begin) - begin),
                             {{"&amp;", "&"},
                              {"&lt;", "<"},
                              {"&gt;", ">"},
                              {"&quot;", "\""},
                              {"&#34;", "\""},
                              {"&apos;", "'"},
                              {"&#39;", "'"}});
}

}  // namespace internal
TRIVET_NAMESPACE_END
}  // namespace trivet

#endif  // TRIVET_SRC_ADAPTERS_S3_XML_FIELD_H_
