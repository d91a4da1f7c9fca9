<configuration>
  <appender name="console" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{yyyy-MM-dd'T'HH:mm:ss.SSS} %-5level %logger{24} %msg%n%ex{12}</pattern>
    </encoder>
  </appender>
  <!-- Asynchronous, so that a stalled log consumer or disk never blocks the node. -->
  <appender name="log" class="ch.qos.logback.classic.AsyncAppender">
    <queueSize>4096</queueSize>
    <neverBlock>true</neverBlock>
    <maxFlushTime>200</maxFlushTime>
    <appender-ref ref="console"/>
  </appender>
  <!-- Ratis and Pekko log every election and lost connection at INFO and WARN. -->
  <logger name="org.apache.ratis" level="${belay.log.ratis:-ERROR}"/>
  <!-- Logs every closed connection at ERROR, with a stack trace. -->
  <logger name="org.apache.ratis.grpc.client" level="OFF"/>
  <logger name="org.apache.pekko.event.slf4j.Slf4jLogger" level="WARN"/>
  <logger name="org.apache.pekko.remote" level="WARN"/>
  <logger name="org.apache.pekko.cluster.sharding" level="ERROR"/>
  <logger name="org.apache.pekko.cluster.Cluster" level="INFO"/>
  <root level="${belay.log.level:-INFO}">
    <appender-ref ref="log"/>
  </root>
</configuration>
