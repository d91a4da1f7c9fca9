/** The journal (cluster log): a Pekko Persistence plugin replicated across the voters. */
@NullMarked
package dev.belay.persistence;

import org.jspecify.annotations.NullMarked;
