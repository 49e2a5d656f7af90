# A verifier proves the lease and the guard's rule on their source files: tests/proof.

.PHONY: prove

prove: ## prove the lease and the guard's rule with CBMC, which it fetches; T="voter_reports no-guard" picks proofs or plants
	@tools/cbmc.sh
	@tests/proof/run --work=$(BUILD)/proof $(ROUNDS:%=--round=%) $(T)
