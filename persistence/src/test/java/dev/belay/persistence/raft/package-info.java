/** Tests of the cluster log (Raft). */
@NullMarked
package dev.belay.persistence.raft;

import org.jspecify.annotations.NullMarked;
