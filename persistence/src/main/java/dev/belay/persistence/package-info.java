/** The journal (cluster log): a Pekko Persistence plugin that replicates events with Raft. */
@NullMarked
package dev.belay.persistence;

import org.jspecify.annotations.NullMarked;
