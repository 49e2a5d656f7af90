# What is generated into the documents, and from them.

.PHONY: docs manual-output site test-site

docs: $(BUILD)/bin/rmctl ## write the tables of settings, events and reasons into the documents
	@tools/docs.sh $(BUILD)/bin/rmctl

manual-output: all helpers ## as root: refresh the manual's sample output from real clusters; T=logical and T=screenshots on request
	tests/demo/record $(T)

site: ## build the manual as a static site with a search, in build/site; a broken link fails
	@tools/deps.sh site
	@rm -rf $(BUILD)/site
	@tools/site/build.py $(BUILD)/site

test-site: site ## the search of the site finds the section for each common task; needs Node.js
	@node tests/lint/site_search.js $(BUILD)/site
