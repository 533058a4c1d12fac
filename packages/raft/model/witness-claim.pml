/*
 * A model of the claim to an old witness (ADR 0033), for Spin. `npm run suite -- sim --witness-model` checks it.
 *
 * Three clusters share the witness: that of the old members, and two that quorum recoveries begin at any moment, with or without an
 * accepted loss. A step has at most one store operation, and there is no time, so any write may be delayed for any length of time.
 * A read is current, except where a write depends on it: `announceOverruling` and a check of `replaced` may read from a cache.
 * The version of an object is its content, as an ETag is. That covers a store that counts
 * versions too, because any request may fail.
 *
 * Checked:
 * - isJustified: only the first fence takes the claim from a cluster for free. Any other move uses up an operator's decision on that
 *   very fence, or an accepted loss. An accepted loss ends with the first fence of its cluster.
 * - isCurrent: a write moves the claim only to the writer's cluster, and only while the record is the one that the writer has checked.
 * - isAlone: checks that run wholly after the last write let only the cluster with the claim serve, so never two.
 *
 * Left to the simulations: drills, tokens, the loss of a quorum, `witness forget`, and a recovery on a recovered cluster.
 *
 * Bounds: PAIR (the cluster with two members: OLD or RECOVERED; the others have one) and DECISIONS (runs of `recover --keep this`).
 * ERROR seeds a protocol error. GAP is 0, or adds a case in which the protocol is known to violate a property:
 * - VOID_FENCE: the record has the fence of a canceled recovery, which the same member's next recovery may replace unless it is
 *   overruled. The old members can overrule it between that check and the write, because the two are different objects.
 */
#define VOID_FENCE 1

#define FENCE_WITHOUT_COUNT 1
#define READS_VERSION_LAST 2
#define SKIPS_REPLACED 3
#define MARKS_AFTER_FENCE 4
#define IGNORES_OVERRULED 5
#define FENCES_BLINDLY 6
#define RECOVERY_SKIPS_REPLACED 7
#define TRUSTS_CACHED_RECORD 8
#define TRUSTS_CACHED_REPLACED 9

/* The clusters. The last three also own fences, and CANCELED has no members. */
#define OLD 0
#define RECOVERED 1
#define RIVAL 2
#define CANCELED 3

/* A fence is its owner, plus 4 for each earlier fence. */
#define NO_FENCE 0
#define ABSENT 255
#define ownerOf(fence) ((fence) % 4)
#define nextFence(fence) (own + ((fence) == NO_FENCE || ERROR == FENCE_WITHOUT_COUNT -> 0 : ((fence) / 4 + 1) * 4))

#define MEMBERS 4
#define clusterOf(n) ((n) == MEMBERS - 1 -> PAIR : (n))
#define own clusterOf(_pid)
#define me member[_pid]
#define ours cluster[own]

/* What a member does next. */
mtype = {
  CONSULT, MARK_AT_ONCE, FENCE_AT_ONCE, FENCE_UNCONFIRMED, REFUSED,
  READ_RECORD, READ_OVERRULED, READ_REPLACED, STOPPED,
  MARK_REPLACED, WRITE_FENCE, READ_VERSION, REREAD_RECORD, WRITE_OVERRULED
}

/* A cluster's replicated state: state/membership/old-witness.ts. */
typedef Cluster {
  bool hasBegun, isPending, acceptsLoss;
  byte voidFence = ABSENT;
  /* For the properties only. */
  bool hasUnusedLoss
}

typedef Member {
  mtype next = READ_RECORD;
  /* The check in progress: whether it began with a pending claim, and what it has read. */
  bool sawPending;
  byte payload, version;
  /* The last line of `witness-fence-overruled`. The earlier ones name fences that the record has left behind. */
  byte overrules = ABSENT;
  /* For the properties only: whether that decision is unused, and whether the store and the record are as when the check began. */
  bool hasUnusedDecision, isStoreUnchanged, isRecordUnchanged
}

/* The objects in the store. */
byte record = NO_FENCE, overruled = ABSENT, replaced[3] = ABSENT;

Cluster cluster[3];
Member member[MEMBERS];
byte decisions;
hidden byte k, oldHolder, oldRecord, isJustified, isCurrent, isAlone;

#define holder (record == NO_FENCE || overruled == record -> OLD : ownerOf(record))

/* The properties. */

inline noteWrite() {
  for (k : 0 .. MEMBERS - 1) { member[k].isStoreUnchanged = false }
}

inline checkMove() {
  isCurrent = holder == own && me.isRecordUnchanged;
  assert(isCurrent);

  /* No cluster loses the claim when a canceled recovery does. */
  isJustified = oldRecord == NO_FENCE || oldHolder == CANCELED || ours.hasUnusedLoss;
  for (k : 0 .. MEMBERS - 1) {
    if
    :: clusterOf(k) == own && member[k].overrules == oldRecord && member[k].hasUnusedDecision ->
      isJustified = true; member[k].hasUnusedDecision = false
    :: else
    fi
  }
  assert(isJustified);
  ours.hasUnusedLoss = false
}

inline write(object, content) {
  oldHolder = holder; oldRecord = record;
  object = content;
  if :: holder != oldHolder -> checkMove() :: else fi;
  noteWrite()
}

inline endCheck(then) {
  me.next = then; me.sawPending = false; me.payload = 0; me.version = 0;
  me.isStoreUnchanged = false; me.isRecordUnchanged = false
}

/* Ends a check that has neither failed nor stopped the member. */
inline serve() {
  isAlone = !me.isStoreUnchanged || holder == own;
  assert(isAlone);
  endCheck(READ_RECORD)
}

/* `checkClaim` in witness/witness-claim.ts, and `#enforce` in recovery/old-witness-watch.ts. */

#define isVoid (me.sawPending && ours.voidFence == me.payload && overruled != me.payload)
#define usesLoss (me.sawPending && ours.acceptsLoss)

inline readRecord() {
  me.payload = record; me.isStoreUnchanged = true; me.isRecordUnchanged = true
}

inline foundClaim(endsPending) {
  /* The leader may end a pending claim, or fail to. */
  ours.isPending = ours.isPending && !(me.sawPending && endsPending);
  serve()
}

/* The linearizable read ends the watch if the cluster has changed its old witness. A later read would only allow fewer writes. */
inline beginClaim() {
  if
  :: me.sawPending != ours.isPending -> endCheck(READ_RECORD)
  :: me.sawPending == ours.isPending && own == OLD -> me.next = (ERROR == READS_VERSION_LAST -> REREAD_RECORD : READ_VERSION)
  :: else -> me.next = (usesLoss && ERROR != SKIPS_REPLACED && ERROR != MARKS_AFTER_FENCE -> MARK_REPLACED : WRITE_FENCE)
  fi
}

/* The member stops, unless an operator has overruled this fence on it. */
inline foundSupersession() {
  if
  :: me.overrules == me.payload -> beginClaim()
  :: else -> me.next = STOPPED; me.sawPending = false; me.isStoreUnchanged = false; me.isRecordUnchanged = false
  fi
}

inline beginCheck() {
  me.sawPending = ours.isPending;
  readRecord();
  if
  :: record != NO_FENCE -> me.next = READ_OVERRULED
  :: record == NO_FENCE && own == OLD -> serve()
  :: else -> beginClaim()
  fi
}

inline readOverruled(endsPending) {
  if
  :: own == OLD && overruled == me.payload -> foundClaim(endsPending)
  :: own == ownerOf(me.payload) && (overruled != me.payload || ERROR == IGNORES_OVERRULED) -> foundClaim(endsPending)
  :: own != ownerOf(me.payload) && isVoid -> beginClaim()
  :: own != ownerOf(me.payload) && !isVoid && usesLoss -> me.next = READ_REPLACED
  :: else -> foundSupersession()
  fi
}

inline readReplaced() {
  if
  :: replaced[own] == ABSENT || replaced[own] == me.payload -> beginClaim()
  :: else -> foundSupersession()
  fi
}

/* `writeClaim` in witness/witness-claim.ts. If `replaced` names another fence, it fails unless an operator has decided. */

#define needsLoss (me.payload != NO_FENCE && me.payload != ours.voidFence && me.payload != me.overrules)
#define isLossUsedUp (needsLoss && replaced[own] != me.payload)

inline markReplaced() {
  if :: replaced[own] == ABSENT -> write(replaced[own], me.payload) :: else fi;
  if
  :: ERROR == MARKS_AFTER_FENCE -> serve()
  :: ERROR != MARKS_AFTER_FENCE && isLossUsedUp && ERROR != TRUSTS_CACHED_REPLACED -> endCheck(READ_RECORD)
  :: else -> me.next = WRITE_FENCE
  fi
}

/* `WitnessRecord.replace` retries until the payload differs, so it is one compare-and-swap on the payload. */
#define mayReplace (record == me.payload || ERROR == FENCES_BLINDLY)

inline replaceRecord() {
  if
  :: mayReplace ->
    write(record, nextFence(me.payload));
    for (k : 0 .. MEMBERS - 1) { member[k].isRecordUnchanged = false }
  :: else
  fi
}

inline writeFence() {
  replaceRecord();
  if :: ERROR == MARKS_AFTER_FENCE && usesLoss -> me.next = MARK_REPLACED :: else -> serve() fi
}

/* `announceOverruling` in witness/witness-fence.ts. */

inline readVersion() {
  me.version = overruled;
  me.next = (ERROR == READS_VERSION_LAST -> WRITE_OVERRULED : REREAD_RECORD)
}

inline rereadRecord() {
  if
  :: record == me.payload -> me.next = (ERROR == READS_VERSION_LAST -> READ_VERSION : WRITE_OVERRULED)
  :: else -> serve()
  fi
}

#define isLater(fence) ((fence) != ABSENT && (fence) / 4 > me.payload / 4 && ERROR != TRUSTS_CACHED_RECORD)

inline writeOverruled() {
  if :: overruled == me.version && !isLater(me.version) -> write(overruled, me.payload) :: else fi;
  serve()
}

/* phases/begin-recovery.ts. The other member of the cluster joins once the recovery has ended. */

#define mayFence (record == NO_FENCE || ours.acceptsLoss || (record == ours.voidFence && overruled != record))

#define marksAtOnce (ours.acceptsLoss && ERROR != RECOVERY_SKIPS_REPLACED)

inline begin(withPendingClaim) {
  ours.hasBegun = true; ours.isPending = withPendingClaim
}

inline fenceAtOnce() {
  if
  :: mayReplace -> replaceRecord(); begin(false); endCheck(READ_RECORD)
  :: else -> endCheck(REFUSED)
  fi
}

/* `recover --keep this`. After the first one, the old members record the fence as void: witness/witness-retirement.ts. */
inline keepData() {
  decisions++;
  me.overrules = me.payload; me.hasUnusedDecision = true;
  if :: own == OLD && ours.voidFence == ABSENT -> ours.voidFence = me.payload; ours.isPending = true :: else fi;
  endCheck(READ_RECORD)
}

#define mayFail (me.next == MARK_REPLACED || me.next == WRITE_FENCE || me.next == WRITE_OVERRULED)

active [MEMBERS] proctype Server() {
  atomic {
    if
    :: _pid == OLD -> ours.hasBegun = true; record = (GAP == VOID_FENCE -> CANCELED : NO_FENCE)
    :: _pid == RECOVERED || _pid == RIVAL ->
      cluster[OLD].hasBegun;
      if :: ours.acceptsLoss = true; ours.hasUnusedLoss = true :: skip fi;
      ours.voidFence = (GAP == VOID_FENCE && own == RECOVERED -> CANCELED : ABSENT);
      me.next = CONSULT
    :: else -> ours.hasBegun
    fi
  }

  do
  :: d_step { me.next == CONSULT && mayFence -> readRecord(); me.next = (marksAtOnce -> MARK_AT_ONCE : FENCE_AT_ONCE) }
  :: d_step { me.next == MARK_AT_ONCE -> write(replaced[own], me.payload); me.next = FENCE_AT_ONCE }
  :: d_step { me.next == FENCE_AT_ONCE -> fenceAtOnce() }
  /* The store is unreachable. */
  :: d_step { me.next == CONSULT -> begin(true); endCheck(READ_RECORD) }
  /* The fence gets no response, and may still take effect. */
  :: d_step { me.next == FENCE_AT_ONCE -> begin(true); me.next = FENCE_UNCONFIRMED }
  :: d_step { me.next == FENCE_UNCONFIRMED -> replaceRecord(); endCheck(READ_RECORD) }
  :: d_step { me.next == FENCE_UNCONFIRMED -> endCheck(READ_RECORD) }

  :: d_step { me.next == READ_RECORD -> beginCheck() }
  :: d_step { me.next == READ_OVERRULED -> readOverruled(false) }
  :: d_step { me.next == READ_OVERRULED && me.sawPending -> readOverruled(true) }
  :: d_step { me.next == READ_REPLACED -> readReplaced() }
  :: d_step { me.next == READ_REPLACED -> beginClaim() }

  :: d_step { me.next == MARK_REPLACED -> markReplaced() }
  :: d_step { me.next == WRITE_FENCE -> writeFence() }
  :: d_step { me.next == READ_VERSION -> readVersion() }
  :: d_step { me.next == REREAD_RECORD -> rereadRecord() }
  :: d_step { me.next == REREAD_RECORD -> me.next = WRITE_OVERRULED }
  :: d_step { me.next == WRITE_OVERRULED -> writeOverruled() }

  /* A failed read changes nothing, so it is the same as a failure of the write that follows. */
  :: d_step { mayFail -> endCheck(READ_RECORD) }
  :: d_step { me.next == STOPPED && decisions < DECISIONS -> keepData() }
  od
}
