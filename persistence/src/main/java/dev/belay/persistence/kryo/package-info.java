/**
 * Kryo serialization of events and messages for Pekko. Every type must be registered explicitly;
 * unregistered types are rejected on both read and write.
 */
@NullMarked
package dev.belay.persistence.kryo;

import org.jspecify.annotations.NullMarked;
