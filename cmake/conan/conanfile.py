# SPDX-License-Identifier: Apache-2.0
"""A Conan 2 recipe that builds the checkout that contains it.

    conan create cmake/conan -s compiler.cppstd=17 -o 'trivet/*:with_redis=True'
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

from conan import ConanFile
from conan.errors import ConanInvalidConfiguration
from conan.tools.build import check_min_cppstd, cross_building
from conan.tools.cmake import CMake, CMakeDeps, CMakeToolchain, cmake_layout
from conan.tools.env import VirtualRunEnv
from conan.tools.files import copy, load

required_conan_version = ">=2.4"

# Each feature NAME is the option with_NAME and sets this CMake option.
FEATURES = {
    name: f"TRIVET_WITH_{name.upper()}"
    for name in ("sqlite", "redis", "zookeeper", "etcd", "postgres", "mysql",
                 "kubernetes", "s3", "grpc", "prometheus", "asio", "openssl")
}
FEATURES.update(testkit="TRIVET_BUILD_TESTKIT", tool="TRIVET_BUILD_CLI")

PUBLIC = {"transitive_headers": True, "transitive_libs": True}
BUILD_TIME_HEADERS = {"visible": False, "libs": False}

# A package, its traits, and the features that need it; none means always.
# Conan resolves a range when it first meets the package. So a package stands
# before its own dependencies, for which it may accept fewer versions than trivet.
REQUIREMENTS: tuple[tuple[str, dict[str, bool], set[str]], ...] = (
    ("grpc/[>=1.51 <2]", {}, {"etcd", "grpc"}),
    ("protobuf/[>=3.21]", {}, {"etcd", "grpc"}),
    ("abseil/[>=20220623]", PUBLIC, set()),
    ("prometheus-cpp/[>=1.0 <2]", PUBLIC, {"prometheus"}),
    ("mariadb-connector-c/[>=3.3 <4]", PUBLIC, {"mysql"}),
    ("libcurl/[>=7.88 <9]", {}, {"kubernetes", "s3"}),
    ("libpq/[>=14]", PUBLIC, {"postgres"}),
    ("hiredis/[>=0.14 <2]", {}, {"redis"}),
    ("openssl/[>=1.1.1 <4]", {}, {"openssl"}),
    ("sqlite3/[>=3.40 <4]", PUBLIC, {"sqlite"}),
    ("boost/[>=1.74 <2]", {"transitive_headers": True, "libs": False}, {"asio"}),
    ("xxhash/[>=0.8 <1]", BUILD_TIME_HEADERS, set()),
    ("nlohmann_json/[>=3.11 <4]", BUILD_TIME_HEADERS, {"kubernetes", "s3", "tool"}),
    ("libyaml/[>=0.2 <1]", {}, {"tool"}),
    ("cli11/[>=2.1 <3]", BUILD_TIME_HEADERS, {"tool"}),
)


class Trivet(ConanFile):
    name = "trivet"
    description = "Consistent hashing, leases with fencing, and two-phase commit"
    license = "Apache-2.0"
    package_type = "library"
    # Each minor version has its own inline namespace.
    package_id_unknown_mode = "minor_mode"
    # Conan replaces settings and options with objects of its own.
    settings: Any = "os", "arch", "compiler", "build_type"
    options: Any = {"shared": [True, False],
                    **{f"with_{name}": [True, False] for name in FEATURES}}
    default_options = dict.fromkeys(options, False)

    @property
    def _checkout(self) -> Path:
        return Path(self.recipe_folder).parents[1]

    def _has(self, *features: str) -> bool:
        """Returns whether any of the features is on."""
        return any(self.options.get_safe(f"with_{name}") for name in features)

    def set_version(self) -> None:
        header = load(self, self._checkout / "include/trivet/config.h")
        self.version = ".".join(
            re.findall(r"#define TRIVET_VERSION_(?:MAJOR|MINOR|PATCH) (\d+)", header))

    def export_sources(self) -> None:
        for pattern in ("CMakeLists.txt", "LICENSE", "README.md", "CHANGELOG.md",
                        "cmake/*", "include/*", "src/*"):
            copy(self, pattern, self._checkout, self.export_sources_folder,
                 excludes=("build*", ".*", "cmake/conan"))

    def layout(self) -> None:
        cmake_layout(self)

    def requirements(self) -> None:
        for package, traits, features in REQUIREMENTS:
            if not features or self._has(*features):
                self.requires(package, **traits)

    def build_requirements(self) -> None:
        if self._has("etcd", "grpc"):
            self.tool_requires("protobuf/<host_version>")
            if cross_building(self):
                self.tool_requires("grpc/<host_version>")

    def validate(self) -> None:
        check_min_cppstd(self, 17)
        system = str(self.settings.os)
        if system not in ("Linux", "Macos", "Windows"):
            raise ConanInvalidConfiguration(
                f"trivet does not support {system}; use Linux, Macos or Windows")
        if system == "Windows" and self.options.shared:
            raise ConanInvalidConfiguration(
                "trivet's libraries are always static on Windows; use shared=False")
        if self.settings.compiler == "msvc":
            self.output.warning(
                "trivet has never been tried with MSVC; MinGW is tested")
        for name in filter(self._has, FEATURES):
            if system != "Linux":
                raise ConanInvalidConfiguration(f"with_{name}=True needs Linux")
            if name in ("kubernetes", "s3") and not self._has("openssl"):
                raise ConanInvalidConfiguration(
                    f"with_{name}=True needs with_openssl=True")

    def generate(self) -> None:
        toolchain = CMakeToolchain(self)
        variables = toolchain.cache_variables
        # Each option becomes ON or OFF. AUTO would use the system's libraries.
        for name, option in FEATURES.items():
            variables[option] = "ON" if self._has(name) else "OFF"
        variables.update(TRIVET_BUILD_TESTS="OFF", TRIVET_BUILD_BENCH="OFF")
        # A consumer's linker must find what trivet's shared libraries link privately.
        variables["CMAKE_INSTALL_RPATH_USE_LINK_PATH"] = "ON"
        toolchain.generate()

        deps = CMakeDeps(self)
        # trivet asks for minimum versions; by default Conan refuses a later major.
        for package in ("libcurl", "libpq", "openssl"):
            deps.set_property(package, "cmake_config_version_compat", "AnyNewerVersion")
        deps.generate()

        if not cross_building(self):
            # The build runs gRPC's plugin, which may link shared libraries.
            VirtualRunEnv(self).generate(scope="build")

    def build(self) -> None:
        cmake = CMake(self)
        cmake.configure()
        cmake.build()

    def package(self) -> None:
        copy(self, "LICENSE", self.source_folder, Path(self.package_folder, "licenses"))
        CMake(self).install()

    def package_info(self) -> None:
        # Consumers load trivet's own CMake package, which checks COMPONENTS.
        self.cpp_info.set_property("cmake_find_mode", "none")
        # Their recipes name its components in cpp_info.requires: "trivet::ring".
        for file in Path(self.package_folder, "lib/pkgconfig").glob("trivet-*.pc"):
            component = self.cpp_info.components[file.stem[len("trivet-"):]]
            component.builddirs = ["lib/cmake/trivet"]
