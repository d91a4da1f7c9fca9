<configuration>
  <appender name="CONSOLE" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level %logger{20} - %msg%n</pattern>
    </encoder>
  </appender>
  <!-- Ratis tells each step, and each failed connection with its stack. -->
  <logger name="org.apache.ratis" level="OFF"/>
  <!-- Entities that are meant to fail do it with a stack. -->
  <logger name="dev.belay.persistence.raft.EntityPersistenceTest$Counter" level="OFF"/>
  <logger name="org.apache.pekko" level="WARN"/>
  <root level="INFO">
    <appender-ref ref="CONSOLE"/>
  </root>
</configuration>
