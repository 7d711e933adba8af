// SPDX-License-Identifier: Apache-2.0
//
// A plug-in for clang-tidy, which keeps its checks from walking a precompiled
// header. That header has only other libraries, whose findings are never shown.
// Walking it takes half of a typical file's time.

#include <algorithm>
#include <iterator>
#include <memory>
#include <string>
#include <vector>

#include "clang/AST/ASTConsumer.h"
#include "clang/AST/ASTContext.h"
#include "clang/AST/DeclBase.h"
#include "clang/Frontend/FrontendAction.h"
#include "clang/Frontend/FrontendPluginRegistry.h"
#include "llvm/ADT/StringRef.h"

namespace {

class NarrowScope : public clang::ASTConsumer {
 public:
  void HandleTranslationUnit(clang::ASTContext& context) override {
    std::vector<clang::Decl*> parsed;
    const auto all = context.getTranslationUnitDecl()->noload_decls();
    std::copy_if(
        all.begin(), all.end(), std::back_inserter(parsed),
        [](const clang::Decl* decl) { return !decl->isFromASTFile(); });
    context.setTraversalScope(parsed);
  }
};

class SkipPrecompiled : public clang::PluginASTAction {
 public:
  std::unique_ptr<clang::ASTConsumer> CreateASTConsumer(
      clang::CompilerInstance&, llvm::StringRef) override {
    return std::make_unique<NarrowScope>();
  }
  bool ParseArgs(const clang::CompilerInstance&,
                 const std::vector<std::string>&) override {
    return true;
  }
  ActionType getActionType() override { return AddBeforeMainAction; }
};

const clang::FrontendPluginRegistry::Add<SkipPrecompiled> registration(
    "skip-precompiled", "checks only the declarations that were parsed");

}  // namespace
