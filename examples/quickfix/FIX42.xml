<!-- FIX as rialto speaks it: docs/fix.md. Made of serve/src/protocols/gateways/fix/dictionary.rs. -->
<fix type='FIX' major='4' minor='2' servicepack='0'>
 <header>
  <field name='BeginString' required='Y'/>
  <field name='BodyLength' required='Y'/>
  <field name='MsgType' required='Y'/>
  <field name='SenderCompID' required='Y'/>
  <field name='TargetCompID' required='Y'/>
  <field name='MsgSeqNum' required='Y'/>
  <field name='SendingTime' required='Y'/>
  <field name='PossDupFlag' required='N'/>
  <field name='OrigSendingTime' required='N'/>
  <field name='PossResend' required='N'/>
  <field name='SenderSubID' required='N'/>
  <field name='TargetSubID' required='N'/>
  <field name='SenderLocationID' required='N'/>
  <field name='TargetLocationID' required='N'/>
  <field name='LastMsgSeqNumProcessed' required='N'/>
  <field name='OnBehalfOfCompID' required='N'/>
  <field name='OnBehalfOfSubID' required='N'/>
  <field name='OnBehalfOfLocationID' required='N'/>
  <field name='DeliverToCompID' required='N'/>
  <field name='DeliverToSubID' required='N'/>
  <field name='DeliverToLocationID' required='N'/>
 </header>
 <trailer>
  <field name='CheckSum' required='Y'/>
 </trailer>
 <messages>
  <message name='NewOrderSingle' msgtype='D' msgcat='app'>
   <field name='ClOrdID' required='Y'/>
   <field name='Symbol' required='Y'/>
   <field name='Side' required='Y'/>
   <field name='OrdType' required='Y'/>
   <field name='OrderQty' required='N'/>
   <field name='Price' required='N'/>
   <field name='TimeInForce' required='N'/>
   <field name='TransactTime' required='N'/>
   <field name='HandlInst' required='N'/>
   <field name='Account' required='N'/>
   <field name='StopPx' required='N'/>
   <field name='ExpireTime' required='N'/>
   <field name='ExpireDate' required='N'/>
   <field name='MinQty' required='N'/>
   <field name='MaxFloor' required='N'/>
   <field name='ExecInst' required='N'/>
   <field name='SelfMatchPreventionID' required='N'/>
   <field name='SelfMatchPreventionInstruction' required='N'/>
   <field name='Rule80A' required='N'/>
   <field name='OrderCapacity' required='N'/>
   <field name='SecurityType' required='N'/>
   <field name='LocateReqd' required='N'/>
   <field name='Text' required='N'/>
   <group name='NoTradingSessions' required='N'><field name='TradingSessionID' required='N'/></group>
  </message>
  <message name='OrderCancelRequest' msgtype='F' msgcat='app'>
   <field name='ClOrdID' required='Y'/>
   <field name='OrigClOrdID' required='N'/>
   <field name='Symbol' required='N'/>
   <field name='Side' required='N'/>
   <field name='OrderQty' required='N'/>
   <field name='TransactTime' required='N'/>
   <field name='OrderID' required='N'/>
   <field name='Account' required='N'/>
   <field name='Text' required='N'/>
  </message>
  <message name='OrderCancelReplaceRequest' msgtype='G' msgcat='app'>
   <field name='ClOrdID' required='Y'/>
   <field name='OrigClOrdID' required='N'/>
   <field name='Symbol' required='N'/>
   <field name='Side' required='N'/>
   <field name='OrdType' required='N'/>
   <field name='OrderQty' required='N'/>
   <field name='Price' required='N'/>
   <field name='TimeInForce' required='N'/>
   <field name='TransactTime' required='N'/>
   <field name='HandlInst' required='N'/>
   <field name='OrderID' required='N'/>
   <field name='Account' required='N'/>
   <field name='StopPx' required='N'/>
   <field name='ExpireTime' required='N'/>
   <field name='ExpireDate' required='N'/>
   <field name='MinQty' required='N'/>
   <field name='MaxFloor' required='N'/>
   <field name='ExecInst' required='N'/>
   <field name='SelfMatchPreventionID' required='N'/>
   <field name='SelfMatchPreventionInstruction' required='N'/>
   <field name='Rule80A' required='N'/>
   <field name='OrderCapacity' required='N'/>
   <field name='SecurityType' required='N'/>
   <field name='LocateReqd' required='N'/>
   <field name='Text' required='N'/>
  </message>
  <message name='OrderStatusRequest' msgtype='H' msgcat='app'>
   <field name='ClOrdID' required='N'/>
   <field name='Symbol' required='N'/>
   <field name='Side' required='N'/>
   <field name='OrderID' required='N'/>
   <field name='Account' required='N'/>
   <field name='OrdStatusReqID' required='N'/>
  </message>
  <message name='OrderMassStatusRequest' msgtype='AF' msgcat='app'>
   <field name='MassStatusReqID' required='Y'/>
   <field name='MassStatusReqType' required='Y'/>
   <field name='Symbol' required='N'/>
   <field name='Side' required='N'/>
   <field name='Account' required='N'/>
  </message>
  <message name='OrderMassCancelRequest' msgtype='q' msgcat='app'>
   <field name='ClOrdID' required='Y'/>
   <field name='MassCancelRequestType' required='Y'/>
   <field name='Symbol' required='N'/>
   <field name='Side' required='N'/>
   <field name='Account' required='N'/>
   <field name='TransactTime' required='N'/>
   <field name='Text' required='N'/>
  </message>
  <message name='SecurityStatusRequest' msgtype='e' msgcat='app'>
   <field name='SecurityStatusReqID' required='Y'/>
   <field name='Symbol' required='Y'/>
   <field name='SubscriptionRequestType' required='Y'/>
  </message>
  <message name='TradingSessionStatusRequest' msgtype='g' msgcat='app'>
   <field name='TradSesReqID' required='Y'/>
   <field name='SubscriptionRequestType' required='Y'/>
   <field name='TradingSessionID' required='N'/>
  </message>
  <message name='BusinessMessageReject' msgtype='j' msgcat='app'>
   <field name='RefMsgType' required='Y'/>
   <field name='BusinessRejectReason' required='Y'/>
   <field name='RefSeqNum' required='N'/>
   <field name='BusinessRejectRefID' required='N'/>
   <field name='Text' required='N'/>
  </message>
  <message name='Heartbeat' msgtype='0' msgcat='admin'>
   <field name='TestReqID' required='N'/>
  </message>
  <message name='TestRequest' msgtype='1' msgcat='admin'>
   <field name='TestReqID' required='Y'/>
  </message>
  <message name='ResendRequest' msgtype='2' msgcat='admin'>
   <field name='BeginSeqNo' required='Y'/>
   <field name='EndSeqNo' required='Y'/>
  </message>
  <message name='Reject' msgtype='3' msgcat='admin'>
   <field name='RefSeqNum' required='Y'/>
   <field name='RefTagID' required='N'/>
   <field name='RefMsgType' required='N'/>
   <field name='SessionRejectReason' required='N'/>
   <field name='Text' required='N'/>
  </message>
  <message name='SequenceReset' msgtype='4' msgcat='admin'>
   <field name='NewSeqNo' required='Y'/>
   <field name='GapFillFlag' required='N'/>
  </message>
  <message name='Logout' msgtype='5' msgcat='admin'>
   <field name='Text' required='N'/>
  </message>
  <message name='Logon' msgtype='A' msgcat='admin'>
   <field name='EncryptMethod' required='Y'/>
   <field name='HeartBtInt' required='Y'/>
   <field name='ResetSeqNumFlag' required='N'/>
   <field name='RawDataLength' required='N'/>
   <field name='RawData' required='N'/>
   <field name='Username' required='N'/>
   <field name='Password' required='N'/>
   <field name='MaxMessageSize' required='N'/>
   <field name='TestMessageIndicator' required='N'/>
   <field name='NextExpectedMsgSeqNum' required='N'/>
   <field name='CancelOnDisconnect' required='N'/>
  </message>
  <message name='ExecutionReport' msgtype='8' msgcat='app'>
   <field name='OrderID' required='Y'/>
   <field name='ExecID' required='Y'/>
   <field name='ExecType' required='Y'/>
   <field name='OrdStatus' required='Y'/>
   <field name='Symbol' required='Y'/>
   <field name='Side' required='Y'/>
   <field name='LeavesQty' required='Y'/>
   <field name='CumQty' required='Y'/>
   <field name='AvgPx' required='Y'/>
   <field name='ClOrdID' required='N'/>
   <field name='OrigClOrdID' required='N'/>
   <field name='ExecRefID' required='N'/>
   <field name='ExecTransType' required='N'/>
   <field name='Account' required='N'/>
   <field name='OrderQty' required='N'/>
   <field name='OrdType' required='N'/>
   <field name='Price' required='N'/>
   <field name='StopPx' required='N'/>
   <field name='TimeInForce' required='N'/>
   <field name='ExpireTime' required='N'/>
   <field name='ExpireDate' required='N'/>
   <field name='MaxFloor' required='N'/>
   <field name='SelfMatchPreventionID' required='N'/>
   <field name='LastShares' required='N'/>
   <field name='LastPx' required='N'/>
   <field name='Commission' required='N'/>
   <field name='CommType' required='N'/>
   <field name='LastLiquidityInd' required='N'/>
   <field name='OrdRejReason' required='N'/>
   <field name='ExecRestatementReason' required='N'/>
   <field name='OrdStatusReqID' required='N'/>
   <field name='MassStatusReqID' required='N'/>
   <field name='TotNumReports' required='N'/>
   <field name='LastRptRequested' required='N'/>
   <field name='TransactTime' required='N'/>
   <field name='Text' required='N'/>
  </message>
  <message name='OrderCancelReject' msgtype='9' msgcat='app'>
   <field name='OrderID' required='Y'/>
   <field name='ClOrdID' required='Y'/>
   <field name='OrigClOrdID' required='Y'/>
   <field name='OrdStatus' required='Y'/>
   <field name='CxlRejResponseTo' required='Y'/>
   <field name='CxlRejReason' required='N'/>
   <field name='TransactTime' required='N'/>
   <field name='Text' required='N'/>
  </message>
  <message name='OrderMassCancelReport' msgtype='r' msgcat='app'>
   <field name='ClOrdID' required='Y'/>
   <field name='OrderID' required='Y'/>
   <field name='MassCancelRequestType' required='Y'/>
   <field name='MassCancelResponse' required='Y'/>
   <field name='MassCancelRejectReason' required='N'/>
   <field name='TotalAffectedOrders' required='N'/>
   <field name='Symbol' required='N'/>
   <field name='Side' required='N'/>
   <field name='TransactTime' required='N'/>
   <field name='Text' required='N'/>
  </message>
  <message name='SecurityStatus' msgtype='f' msgcat='app'>
   <field name='SecurityStatusReqID' required='Y'/>
   <field name='Symbol' required='Y'/>
   <field name='SecurityTradingStatus' required='Y'/>
   <field name='UnsolicitedIndicator' required='N'/>
   <field name='Text' required='N'/>
  </message>
  <message name='TradingSessionStatus' msgtype='h' msgcat='app'>
   <field name='TradSesReqID' required='Y'/>
   <field name='TradingSessionID' required='Y'/>
   <field name='TradSesStatus' required='Y'/>
   <field name='UnsolicitedIndicator' required='N'/>
  </message>
 </messages>
 <components/>
 <fields>
  <field number='1' name='Account' type='STRING'/>
  <field number='6' name='AvgPx' type='PRICE'/>
  <field number='7' name='BeginSeqNo' type='SEQNUM'/>
  <field number='8' name='BeginString' type='STRING'/>
  <field number='9' name='BodyLength' type='LENGTH'/>
  <field number='10' name='CheckSum' type='STRING'/>
  <field number='11' name='ClOrdID' type='STRING'/>
  <field number='12' name='Commission' type='AMT'/>
  <field number='13' name='CommType' type='CHAR'>
   <value enum='3' description='ABSOLUTE'/>
  </field>
  <field number='14' name='CumQty' type='QTY'/>
  <field number='16' name='EndSeqNo' type='SEQNUM'/>
  <field number='17' name='ExecID' type='STRING'/>
  <field number='18' name='ExecInst' type='STRING'>
   <value enum='6' description='PARTICIPATE_DONT_INITIATE'/>
  </field>
  <field number='19' name='ExecRefID' type='STRING'/>
  <field number='20' name='ExecTransType' type='CHAR'>
   <value enum='0' description='NEW'/>
   <value enum='1' description='CANCEL'/>
   <value enum='3' description='STATUS'/>
  </field>
  <field number='21' name='HandlInst' type='CHAR'>
   <value enum='1' description='AUTOMATED_PRIVATE'/>
   <value enum='2' description='AUTOMATED_PUBLIC'/>
   <value enum='3' description='MANUAL'/>
  </field>
  <field number='31' name='LastPx' type='PRICE'/>
  <field number='32' name='LastShares' type='QTY'/>
  <field number='34' name='MsgSeqNum' type='SEQNUM'/>
  <field number='35' name='MsgType' type='STRING'/>
  <field number='36' name='NewSeqNo' type='SEQNUM'/>
  <field number='37' name='OrderID' type='STRING'/>
  <field number='38' name='OrderQty' type='QTY'/>
  <field number='39' name='OrdStatus' type='CHAR'>
   <value enum='0' description='NEW'/>
   <value enum='1' description='PARTIALLY_FILLED'/>
   <value enum='2' description='FILLED'/>
   <value enum='4' description='CANCELED'/>
   <value enum='5' description='REPLACED'/>
   <value enum='8' description='REJECTED'/>
   <value enum='C' description='EXPIRED'/>
  </field>
  <field number='40' name='OrdType' type='CHAR'>
   <value enum='1' description='MARKET'/>
   <value enum='2' description='LIMIT'/>
   <value enum='3' description='STOP'/>
   <value enum='4' description='STOP_LIMIT'/>
   <value enum='5' description='MARKET_ON_CLOSE'/>
   <value enum='B' description='LIMIT_ON_CLOSE'/>
  </field>
  <field number='41' name='OrigClOrdID' type='STRING'/>
  <field number='43' name='PossDupFlag' type='BOOLEAN'/>
  <field number='44' name='Price' type='PRICE'/>
  <field number='45' name='RefSeqNum' type='SEQNUM'/>
  <field number='47' name='Rule80A' type='CHAR'>
   <value enum='A' description='AGENCY'/>
   <value enum='P' description='PRINCIPAL'/>
   <value enum='R' description='RISKLESS'/>
  </field>
  <field number='49' name='SenderCompID' type='STRING'/>
  <field number='50' name='SenderSubID' type='STRING'/>
  <field number='52' name='SendingTime' type='UTCTIMESTAMP'/>
  <field number='54' name='Side' type='CHAR'>
   <value enum='1' description='BUY'/>
   <value enum='2' description='SELL'/>
   <value enum='3' description='BUY_MINUS'/>
   <value enum='4' description='SELL_PLUS'/>
   <value enum='5' description='SELL_SHORT'/>
   <value enum='6' description='SELL_SHORT_EXEMPT'/>
   <value enum='7' description='UNDISCLOSED'/>
   <value enum='8' description='CROSS'/>
   <value enum='9' description='CROSS_SHORT'/>
  </field>
  <field number='55' name='Symbol' type='STRING'/>
  <field number='56' name='TargetCompID' type='STRING'/>
  <field number='57' name='TargetSubID' type='STRING'/>
  <field number='58' name='Text' type='STRING'/>
  <field number='59' name='TimeInForce' type='CHAR'>
   <value enum='0' description='DAY'/>
   <value enum='1' description='GOOD_TILL_CANCEL'/>
   <value enum='2' description='AT_THE_OPENING'/>
   <value enum='3' description='IMMEDIATE_OR_CANCEL'/>
   <value enum='4' description='FILL_OR_KILL'/>
   <value enum='6' description='GOOD_TILL_DATE'/>
   <value enum='7' description='AT_THE_CLOSE'/>
  </field>
  <field number='60' name='TransactTime' type='UTCTIMESTAMP'/>
  <field number='95' name='RawDataLength' type='LENGTH'/>
  <field number='96' name='RawData' type='DATA'/>
  <field number='97' name='PossResend' type='BOOLEAN'/>
  <field number='98' name='EncryptMethod' type='INT'>
   <value enum='0' description='NONE'/>
  </field>
  <field number='99' name='StopPx' type='PRICE'/>
  <field number='102' name='CxlRejReason' type='INT'>
   <value enum='0' description='TOO_LATE_TO_CANCEL'/>
   <value enum='1' description='UNKNOWN_ORDER'/>
   <value enum='2' description='EXCHANGE_OPTION'/>
   <value enum='6' description='DUPLICATE_CLORDID'/>
  </field>
  <field number='103' name='OrdRejReason' type='INT'>
   <value enum='0' description='EXCHANGE_OPTION'/>
   <value enum='1' description='UNKNOWN_SYMBOL'/>
   <value enum='2' description='EXCHANGE_CLOSED'/>
   <value enum='3' description='ORDER_EXCEEDS_LIMIT'/>
   <value enum='5' description='UNKNOWN_ORDER'/>
   <value enum='6' description='DUPLICATE_ORDER'/>
   <value enum='8' description='STALE_ORDER'/>
   <value enum='99' description='OTHER'/>
  </field>
  <field number='108' name='HeartBtInt' type='INT'/>
  <field number='110' name='MinQty' type='QTY'/>
  <field number='111' name='MaxFloor' type='QTY'/>
  <field number='112' name='TestReqID' type='STRING'/>
  <field number='114' name='LocateReqd' type='BOOLEAN'/>
  <field number='115' name='OnBehalfOfCompID' type='STRING'/>
  <field number='116' name='OnBehalfOfSubID' type='STRING'/>
  <field number='122' name='OrigSendingTime' type='UTCTIMESTAMP'/>
  <field number='123' name='GapFillFlag' type='BOOLEAN'/>
  <field number='126' name='ExpireTime' type='UTCTIMESTAMP'/>
  <field number='128' name='DeliverToCompID' type='STRING'/>
  <field number='129' name='DeliverToSubID' type='STRING'/>
  <field number='141' name='ResetSeqNumFlag' type='BOOLEAN'/>
  <field number='142' name='SenderLocationID' type='STRING'/>
  <field number='143' name='TargetLocationID' type='STRING'/>
  <field number='144' name='OnBehalfOfLocationID' type='STRING'/>
  <field number='145' name='DeliverToLocationID' type='STRING'/>
  <field number='150' name='ExecType' type='CHAR'>
   <value enum='0' description='NEW'/>
   <value enum='1' description='PARTIAL_FILL'/>
   <value enum='2' description='FILL'/>
   <value enum='4' description='CANCELED'/>
   <value enum='5' description='REPLACED'/>
   <value enum='8' description='REJECTED'/>
   <value enum='C' description='EXPIRED'/>
   <value enum='D' description='RESTATED'/>
   <value enum='F' description='TRADE'/>
   <value enum='H' description='TRADE_CANCEL'/>
   <value enum='I' description='ORDER_STATUS'/>
  </field>
  <field number='151' name='LeavesQty' type='QTY'/>
  <field number='167' name='SecurityType' type='STRING'>
   <value enum='CS' description='COMMON_STOCK'/>
  </field>
  <field number='263' name='SubscriptionRequestType' type='CHAR'>
   <value enum='0' description='SNAPSHOT'/>
   <value enum='1' description='SUBSCRIBE'/>
   <value enum='2' description='UNSUBSCRIBE'/>
  </field>
  <field number='324' name='SecurityStatusReqID' type='STRING'/>
  <field number='325' name='UnsolicitedIndicator' type='BOOLEAN'/>
  <field number='326' name='SecurityTradingStatus' type='INT'>
   <value enum='2' description='TRADING_HALT'/>
   <value enum='5' description='PRICE_INDICATION'/>
   <value enum='17' description='READY_TO_TRADE'/>
   <value enum='18' description='NOT_AVAILABLE_FOR_TRADING'/>
  </field>
  <field number='335' name='TradSesReqID' type='STRING'/>
  <field number='336' name='TradingSessionID' type='STRING'/>
  <field number='340' name='TradSesStatus' type='INT'>
   <value enum='1' description='HALTED'/>
   <value enum='2' description='OPEN'/>
   <value enum='3' description='CLOSED'/>
   <value enum='4' description='PRE_OPEN'/>
  </field>
  <field number='369' name='LastMsgSeqNumProcessed' type='SEQNUM'/>
  <field number='371' name='RefTagID' type='INT'/>
  <field number='372' name='RefMsgType' type='STRING'/>
  <field number='373' name='SessionRejectReason' type='INT'/>
  <field number='378' name='ExecRestatementReason' type='INT'>
   <value enum='1' description='GT_RENEWAL'/>
   <value enum='4' description='EXCHANGE_OPTION'/>
   <value enum='5' description='PARTIAL_DECLINE_OF_ORDERQTY'/>
   <value enum='99' description='OTHER'/>
  </field>
  <field number='379' name='BusinessRejectRefID' type='STRING'/>
  <field number='380' name='BusinessRejectReason' type='INT'>
   <value enum='0' description='OTHER'/>
   <value enum='2' description='UNKNOWN_SECURITY'/>
   <value enum='3' description='UNSUPPORTED_MESSAGE_TYPE'/>
  </field>
  <field number='383' name='MaxMessageSize' type='LENGTH'/>
  <field number='386' name='NoTradingSessions' type='NUMINGROUP'/>
  <field number='432' name='ExpireDate' type='LOCALMKTDATE'/>
  <field number='434' name='CxlRejResponseTo' type='CHAR'>
   <value enum='1' description='CANCEL'/>
   <value enum='2' description='REPLACE'/>
  </field>
  <field number='464' name='TestMessageIndicator' type='BOOLEAN'/>
  <field number='528' name='OrderCapacity' type='CHAR'>
   <value enum='A' description='AGENCY'/>
   <value enum='P' description='PRINCIPAL'/>
   <value enum='R' description='RISKLESS_PRINCIPAL'/>
  </field>
  <field number='530' name='MassCancelRequestType' type='CHAR'>
   <value enum='1' description='ORDERS_OF_A_SECURITY'/>
   <value enum='2' description='UNDERLYING'/>
   <value enum='3' description='PRODUCT'/>
   <value enum='4' description='CFICODE'/>
   <value enum='5' description='SECURITYTYPE'/>
   <value enum='6' description='TRADING_SESSION'/>
   <value enum='7' description='ALL_ORDERS'/>
  </field>
  <field number='531' name='MassCancelResponse' type='CHAR'>
   <value enum='0' description='REJECTED'/>
   <value enum='1' description='ORDERS_OF_A_SECURITY'/>
   <value enum='7' description='ALL_ORDERS'/>
  </field>
  <field number='532' name='MassCancelRejectReason' type='CHAR'>
   <value enum='0' description='OTHER'/>
   <value enum='1' description='UNKNOWN_SECURITY'/>
  </field>
  <field number='533' name='TotalAffectedOrders' type='INT'/>
  <field number='553' name='Username' type='STRING'/>
  <field number='554' name='Password' type='STRING'/>
  <field number='584' name='MassStatusReqID' type='STRING'/>
  <field number='585' name='MassStatusReqType' type='INT'>
   <value enum='1' description='ORDERS_OF_A_SECURITY'/>
   <value enum='7' description='ALL_ORDERS'/>
  </field>
  <field number='789' name='NextExpectedMsgSeqNum' type='SEQNUM'/>
  <field number='790' name='OrdStatusReqID' type='STRING'/>
  <field number='851' name='LastLiquidityInd' type='INT'>
   <value enum='1' description='ADDED'/>
   <value enum='2' description='REMOVED'/>
  </field>
  <field number='911' name='TotNumReports' type='INT'/>
  <field number='912' name='LastRptRequested' type='BOOLEAN'/>
  <field number='2362' name='SelfMatchPreventionID' type='STRING'/>
  <field number='2964' name='SelfMatchPreventionInstruction' type='INT'>
   <value enum='0' description='NONE'/>
   <value enum='1' description='CANCEL_INCOMING'/>
   <value enum='2' description='CANCEL_RESTING'/>
   <value enum='3' description='CANCEL_BOTH'/>
   <value enum='4' description='DECREMENT'/>
  </field>
  <field number='9001' name='CancelOnDisconnect' type='BOOLEAN'/>
 </fields>
</fix>
