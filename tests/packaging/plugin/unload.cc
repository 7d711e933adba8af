// SPDX-License-Identifier: Apache-2.0

#include <dlfcn.h>

#include <filesystem>
#include <utility>

#include "trivet/host/executor.h"

int main(int /*argc*/, char** argv) {
  using Task = trivet::Executor::Task;
  const std::filesystem::path path =
      std::filesystem::path(argv[0]).replace_filename("libplugin.so");
  void* const plugin = dlopen(path.c_str(), RTLD_NOW);
  if (plugin == nullptr) return 2;
  Task timer;
  bool has_run = false;
  reinterpret_cast<void (*)(Task*, bool*)>(dlsym(plugin, "MakeTimer"))(
      &timer, &has_run);
  dlclose(plugin);
  std::move(timer)();
  return has_run ? 0 : 1;
}
