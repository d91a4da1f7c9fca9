/**
 * The journal (cluster log): a durable state machine replicated with Raft, and the Pekko
 * Persistence plugin built on it.
 */
@NullMarked
package dev.belay.persistence.raft;

import org.jspecify.annotations.NullMarked;
