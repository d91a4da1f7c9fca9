/** Keeps the journal short: checkpoints, trimming, and the archive of trimmed events. */
@NullMarked
package dev.belay.persistence.raft.history;

import org.jspecify.annotations.NullMarked;
