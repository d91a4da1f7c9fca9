/**
 * Pure decision logic: inputs go in, events and actions come out. Depends only on the JDK and uses
 * no clock, randomness or I/O. This package holds the types that its subpackages share.
 */
@NullMarked
package dev.belay.decision;

import org.jspecify.annotations.NullMarked;
