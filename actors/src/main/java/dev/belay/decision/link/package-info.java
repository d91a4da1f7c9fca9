/**
 * The rules for redundant cluster links: which links exist, which changes are safe, and when to
 * alert.
 */
@NullMarked
package dev.belay.decision.link;

import org.jspecify.annotations.NullMarked;
