/**
 * Seeds of `runSeed` that once failed, and the bugs that they found. They repeat the same run only as long as the
 * scenario uses its random numbers in the same order.
 */
export const knownSeeds: readonly { readonly seed: number; readonly found: string }[] = [
  { seed: 118, found: 'a node that joined with a snapshot from before its addition considered itself removed' },
  {
    seed: 154,
    found: 'a learner that was promoted twice was in the configuration twice, and all members refused the entry',
  },
  { seed: 195, found: 'a returning member refused a leader that had been elected in its absence' },
  { seed: 900370, found: 'a crash while a lost hard state was replaced left a term below that of the log' },
  {
    seed: 203,
    found: 'a check was too strict: a leader committed an entry after a follower had acknowledged it and lost its disk',
  },
  {
    seed: 511,
    found:
      'a check was too strict: a leader committed an entry after a follower had acknowledged it and truncated its damaged log',
  },
  {
    seed: 1498,
    found: 'a check was too strict: a client got a topic message again by a subscription on another node',
  },
  {
    seed: 4668,
    found: 'a restarted member was elected while a leader still counted its acknowledgements from before the restart',
  },
  { seed: 61, found: "a new master's time was ahead of the previous master's, so delayed messages arrived early" },
  { seed: 50027, found: 'a node that could not catch up with its master kept its clients without answering them' },
  { seed: 2253, found: 'a node closed a connection after a full disk without a reason in its log' },
  { seed: 2848, found: 'a message in the stream overtook a topic message of its session' },
  { seed: 2955, found: 'messages of a session were stored after its refused topic message' },
  { seed: 3397, found: 'the correction of an attachment took a new delivery of the same message from its consumer' },
  { seed: 7215, found: 'a master that had loaded a snapshot did not publish a duplicate in place of its original' },
  { seed: 11403, found: 'the ERROR for a transaction behind a refused topic message named no cause' },
  { seed: 12822, found: 'the cause of a refusal was lost with the master that had refused a topic message' },
  {
    seed: 12911,
    found:
      "a check was too strict: a delay began by the time of a slave, which a slow link had put behind the master's",
  },
  { seed: 14073, found: 'a slave that was suspended beyond its lease delivered a message that another had settled' },
  { seed: 700531, found: 'messages that were due waited for a day after a cold start had set the time back' },
  {
    seed: 703653,
    found: 'a lagging node reported a returned message as held, so the ACK of its next consumer was dropped',
  },
  { seed: 813331, found: 'a message that a slave with a full disk could not read waited for the next master' },
  { seed: 814476, found: 'below feature level 4, the correction of an attachment took back a new delivery' },
  {
    seed: 814563,
    found: 'a retroactive subscriber missed a message that its node had sent and the log had not stored',
  },
  { seed: 820391, found: 'a transaction sent its reply although its ACK was for a second delivery, and had no effect' },
  { seed: 169368323, found: 'a node forgot the deliveries of a stalled consumer, whose return was never committed' },
  { seed: 309053535, found: 'delays ended early when a slave that was ahead of a restarted master took over' },
  { seed: 164578270, found: 'a check overlooked the cold start of a node whose first attachment had got no answer' },
];
