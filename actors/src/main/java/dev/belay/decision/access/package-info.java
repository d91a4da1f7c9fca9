/** Pure access control logic: accounts, tokens and roles. */
@NullMarked
package dev.belay.decision.access;

import org.jspecify.annotations.NullMarked;
