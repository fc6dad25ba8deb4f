core_sources += files(
  'abstain.c',
  'election.c',
  'inherit.c',
  'lead.c',
  'poll.c',
  'rescue.c',
  'votes.c',
  'voting.c',
  'witness.c',
)
