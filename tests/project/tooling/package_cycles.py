"""A contract for `make layers`: no import cycle passes through the `__init__.py` of a package.

import-linter's own contract against cycles only compares the children of a package with each other."""

from importlinter import Contract, ContractCheck, output


class NoCycleThroughPackage(Contract):
    def check(self, graph, verbose):
        modules = sorted({"tfraft", *graph.find_descendants("tfraft")})
        cycles = [
            (package, *chain)
            for package in filter(graph.find_children, modules)
            for imported in sorted(graph.find_modules_directly_imported_by(package))
            if (chain := graph.find_shortest_chain(imported, package))
        ]
        return ContractCheck(kept=not cycles, metadata={"cycles": cycles})

    def render_broken_contract(self, check):
        for cycle in check.metadata["cycles"]:
            output.print_error(" -> ".join(cycle))
