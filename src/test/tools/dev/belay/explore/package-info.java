/**
 * A model checker that searches the production decision logic for invariant violations. The
 * journal, network, servers and processes are simulated. See {@code docs/developer/explorer.md}.
 */
@NullMarked
package dev.belay.explore;

import org.jspecify.annotations.NullMarked;
