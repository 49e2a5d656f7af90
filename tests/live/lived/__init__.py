"""An installation that people live in, and what must be true of it after every scenario."""
