"""What several files of scenarios share, by subject."""
