// SPDX-License-Identifier: Apache-2.0
//
// Reads the instances of one service from JSON: Kubernetes' Endpoints and
// EndpointSlices, and the answers of Consul's catalog and health checks.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "nlohmann/json.hpp"
#include "src/cli/ring/member_list.h"
#include "src/cli/ring/ring_options.h"
#include "src/cli/text.h"
#include "trivet/ring/placement.h"

namespace trivet {
TRIVET_NAMESPACE_BEGIN
namespace cli {

namespace {

using Document = nlohmann::json;

constexpr uint32_t kPortMax = 65535;

// Returns null if there is no such field.
const Document& At(const Document& object, const char* name) {
  static const auto* const missing = new Document();
  const auto field = object.find(name);
  return field == object.end() ? *missing : *field;
}

// Returns a string or a number as text, and otherwise `fallback`. Some
// programs write a whole number as 4244.0.
std::string TextOf(const Document& value, const std::string& fallback = "") {
  if (value.is_number())
    return std::string(absl::StripSuffix(value.dump(), ".0"));
  const auto* const text = value.get_ptr<const std::string*>();
  return text == nullptr || text->empty() ? fallback : *text;
}

struct Instance {
  std::string address;
  std::string port;  // May be empty.
  bool is_ready = true;
  std::string zone = {};
  std::string weight = "1";

  std::string id() const {
    if (port.empty() || port == "0") return address;
    const bool is_ipv6 = absl::StrContains(address, ':');
    return absl::StrCat(is_ipv6 ? "[" + address + "]" : address, ":", port);
  }
};

// Instances that all listen on `port`, or on their own ports if that is empty.
// The ports of one listing share their instances, because a copy for each port
// could take gigabytes.
struct Listeners {
  std::shared_ptr<const std::vector<Instance>> instances;
  std::string port = {};
};

// A pool is one port of one service, with one kind of address.
using Pool = std::vector<Listeners>;

struct Service {
  std::map<std::pair<std::string, std::string>, Pool> pools;
  std::set<std::string> ports;
  std::set<std::string> address_types;
};
using Services = std::map<std::pair<std::string, std::string>,
                          Service>;  // By namespace and name.

void AddAtEachPort(const Document& ports, const std::string& address_type,
                   std::vector<Instance> instances, Service* service) {
  const auto shared =
      std::make_shared<const std::vector<Instance>>(std::move(instances));
  const auto add = [&](const Document& port) {
    const std::string name = TextOf(At(port, "name"));
    service->ports.insert(name);
    service->address_types.insert(address_type);
    service->pools[{name, address_type}].push_back(
        {shared, TextOf(At(port, "port"))});
  };
  if (ports.empty()) add(Document());
  for (const Document& port : ports) add(port);
}

void AddKubernetesObject(const Document& object, Services* services) {
  const Document& metadata = At(object, "metadata");
  const std::string name =
      TextOf(At(At(metadata, "labels"), "kubernetes.io/service-name"),
             TextOf(At(metadata, "name")));
  const std::pair key(TextOf(At(metadata, "namespace")), name);
  for (const Document& subset : At(object, "subsets")) {
    std::vector<Instance> instances;
    for (const bool is_ready : {true, false}) {
      for (const Document& one :
           At(subset, is_ready ? "addresses" : "notReadyAddresses"))
        instances.push_back({TextOf(At(one, "ip")), "", is_ready});
    }
    if (instances.empty()) continue;
    AddAtEachPort(At(subset, "ports"), "", std::move(instances),
                  &(*services)[key]);
  }
  std::vector<Instance> instances;
  for (const Document& endpoint : At(object, "endpoints")) {
    const Document& addresses = At(endpoint, "addresses");  // Of one instance.
    const bool is_ready = At(At(endpoint, "conditions"), "ready") != false;
    instances.push_back({addresses.empty() ? "" : TextOf(addresses.front()), "",
                         is_ready, TextOf(At(endpoint, "zone"))});
  }
  if (instances.empty()) return;
  AddAtEachPort(At(object, "ports"), TextOf(At(object, "addressType")),
                std::move(instances), &(*services)[key]);
}

// If Consul lists no address for a service, the service has its node's address.
void AddConsulEntry(const Document& entry, Services* services) {
  const Document& service = At(entry, "Service");  // In an answer about health.
  const bool is_nested = service.is_object();
  const auto field = [&](const char* nested,
                         const char* flat) -> const Document& {
    return is_nested ? At(service, nested) : At(entry, flat);
  };
  Instance instance = {
      TextOf(field("Address", "ServiceAddress"),
             TextOf(At(is_nested ? At(entry, "Node") : entry, "Address"))),
      TextOf(field("Port", "ServicePort"))};
  const char* state = "Passing";
  for (const Document& check : At(entry, "Checks")) {
    if (At(check, "Status") == "critical") instance.is_ready = false;
    if (At(check, "Status") == "warning") state = "Warning";
  }
  instance.weight = TextOf(At(field("Weights", "ServiceWeights"), state), "1");
  if (instance.weight == "0") instance.is_ready = false;
  (*services)[{"", TextOf(field("Service", "ServiceName"))}]
      .pools[{}]
      .push_back({std::make_shared<const std::vector<Instance>>(1, instance)});
}

// Returns the pools' names. A name has only the parts that are needed to tell
// the pools of this listing apart.
std::vector<std::string> PoolNames(const Services& services,
                                   std::vector<const Pool*>* pools) {
  std::vector<std::string> names;
  for (const auto& [key, service] : services) {
    const bool has_namespaces =
        services.begin()->first.first != services.rbegin()->first.first;
    for (const auto& [part, pool] : service.pools) {
      names.push_back(absl::StrCat(
          has_namespaces ? key.first + "/" : "", key.second,
          service.ports.size() > 1 ? ":" + part.first : "",
          service.address_types.size() > 1 ? "/" + part.second : ""));
      pools->push_back(&pool);
    }
  }
  return names;
}

// `added` has the ids so far, because slices overlap while a pod moves between
// them. `offset` is the position in `text` of the latest instance.
absl::Status AddInstances(const Listeners& listeners, std::string_view text,
                          size_t& offset, std::set<std::string>& added,
                          MemberList* members) {
  for (Instance instance : *listeners.instances) {
    if (!listeners.port.empty()) instance.port = listeners.port;
    if (instance.address.empty())
      return members->Reject(offset, "an entry of the listing has no address");
    if (const size_t at = text.find('"' + instance.address + '"', offset);
        at != text.npos)
      offset = at;
    if (!instance.port.empty() &&
        NumberOf(instance.port).value_or(kPortMax + 1) > kPortMax) {
      return members->Reject(
          offset, absl::StrCat("the port of ", Brief(instance.address), " is ",
                               Brief(instance.port),
                               "; write a whole number up to ", kPortMax));
    }
    RingNode node = {instance.id(), 1, instance.zone};
    if (!instance.is_ready) {
      members->Note(
          offset, "ready",
          "skipped instances that are not ready, such as " + Brief(node.id));
      continue;
    }
    if (!added.insert(node.id).second) continue;
    if (const absl::Status read = SetWeight(instance.weight, &node); !read.ok())
      return members->Reject(offset, std::string(read.message()));
    absl::Status status = members->Add(std::move(node), offset);
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status AddPool(const Pool& pool, std::string_view text,
                     MemberList* members) {
  std::set<std::string> added;
  size_t offset = 0;
  for (const Listeners& listeners : pool) {
    absl::Status status = AddInstances(listeners, text, offset, added, members);
    if (!status.ok()) return status;
  }
  return added.empty()
             ? members->Reject(0, "no instance of the service is ready")
             : absl::OkStatus();
}

}  // namespace

bool IsServiceListing(std::string_view text) {
  constexpr std::string_view kMarks[] = {"\"apiVersion\"", "\"subsets\"",
                                         "\"addressType\"", "\"Node\"",
                                         "\"ServicePort\""};
  return absl::c_any_of(kMarks, [text](std::string_view mark) {
    return text.find(mark) != text.npos;
  });
}

absl::Status ParseServiceListing(std::string_view text, MemberList* members) {
  const Document whole =
      Document::parse(text, nullptr, /*allow_exceptions=*/false);
  if (whole.is_discarded())
    return members->Reject(
        0, "the listing is not valid JSON; it may be incomplete");
  Services services;
  if (whole.is_array()) {
    for (const Document& entry : whole) AddConsulEntry(entry, &services);
  } else {
    AddKubernetesObject(whole, &services);
    for (const Document& item : At(whole, "items"))
      AddKubernetesObject(item, &services);
  }
  if (services.empty()) {
    return members->Reject(
        0,
        "the listing has no addresses; pass the output of `kubectl get "
        "endpointslices -o json`, "
        "or of Consul's /v1/health/service/NAME");
  }
  std::vector<const Pool*> pools;
  const absl::StatusOr<size_t> chosen =
      members->ChoosePool(PoolNames(services, &pools), "service or port");
  return chosen.ok() ? AddPool(*pools[*chosen], text, members)
                     : chosen.status();
}

}  // namespace cli
TRIVET_NAMESPACE_END
}  // namespace trivet
