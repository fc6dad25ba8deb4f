core_sources += files(
  'election.c',
  'inherit.c',
  'lead.c',
  'poll.c',
  'rescue.c',
  'votes.c',
  'voting.c',
  'witness.c',
)
