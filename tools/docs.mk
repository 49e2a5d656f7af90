# What is generated from tables into the documents.

.PHONY: docs manual-output

docs: $(BUILD)/bin/rmctl ## write the tables of settings, events and reasons into the documents
	@tools/docs.sh $(BUILD)/bin/rmctl

manual-output: all helpers ## as root: refresh the manual's sample output from real clusters; T=upgrade and T=screenshots on request
	tests/demo/record $(T)
