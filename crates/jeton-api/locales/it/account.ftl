### Italian: the pages of users who sign in. Machine-translated from en/account.ftl.

## Before the sign-in.

welcome-title = I suoi dispositivi VPN
welcome-lead = Acceda per configurare la VPN su questo dispositivo o per gestire gli altri suoi dispositivi.
welcome-button = Accedi con l’account aziendale
session-ended = La sessione è terminata. Acceda di nuovo per continuare.
not-revoked = Il dispositivo NON è stato revocato e può ancora connettersi.
signed-out = La sessione qui è chiusa. Su un computer condiviso, esca anche dall’account aziendale.
not-signed-out = La sessione NON è stata chiusa. Apra la pagina dei suoi dispositivi ed esca da lì.
paste-instead = Oppure incolli un link che ha ricevuto
sign-in-at = Acceda a { $address } con un browser per ottenere il suo profilo VPN. Questo server non accetta password.

## The list of devices.

signed-in-as = Accesso effettuato come { $user }
sign-out = Esci
no-devices = Non ha ancora dispositivi.
device-unnamed = Dispositivo senza nome
device-valid-until = Valido fino al giorno { $date }
device-expired = Scaduto il giorno { $date }
device-needs-profile = Questo dispositivo ha bisogno di un nuovo profilo. Apra questa pagina sul dispositivo e scelga «Sostituisci».
device-needs-room = Questo dispositivo ha bisogno di un nuovo profilo. Revochi prima un altro dispositivo o si rivolga all’amministratore.
device-due = Questo profilo scade { $relative }.
device-never-connected = Questo dispositivo non si è mai connesso. Se il suo profilo non è arrivato, scelga «Sostituisci».
device-from-administrator = Solo l’amministratore può revocare questo dispositivo.
device-name = Nome del dispositivo
device-name-example = Ad esempio: portatile di lavoro
device-rename = Rinomina
device-save = Salva il nome
device-renamed = Il dispositivo è stato rinominato.
device-replace = Sostituisci
device-replace-text = Riceverà un nuovo profilo, per lo stesso dispositivo o per un altro.
device-replace-revokes = Il vecchio profilo viene revocato quando importa o scarica quello nuovo.
device-replace-button = Ottieni il nuovo profilo
device-revoke = Revoca
device-revoke-text = Revochi un dispositivo smarrito o non più in uso. L’operazione non si può annullare.
device-revoke-button = Revoca questo dispositivo
device-revoked = Il dispositivo è stato revocato. In caso di smarrimento o furto, avvisi anche l’amministratore.
device-unchecked = La revoca è registrata, ma questo server non ha potuto verificare che il dispositivo sia bloccato. Se è stato perso o rubato, avvisi l’amministratore.
device-still-connects = Il dispositivo può ANCORA connettersi: la revoca è registrata, ma non è effettiva. Avvisi subito l’amministratore.
device-older-profile = Questo profilo precedente può ancora connettersi. Potrebbe trovarsi sullo stesso dispositivo o su un altro. Se è andato perso anche questo, lo revochi qui sotto o avvisi l’amministratore.
device-older-certificate = Questo profilo precedente può ancora connettersi. Potrebbe trovarsi sullo stesso dispositivo o su un altro. Se è andato perso anche questo, avvisi l’amministratore, che può revocarlo.
device-old-profile = Vecchio profilo
device-replaced = Questo profilo è stato sostituito da { $device }. Continua a funzionare finché non scade o viene revocato.
device-old-revoked = Il vecchio profilo è stato revocato.
device-successor-works = Il nuovo profilo { $device } continua a funzionare. Se il dispositivo è stato smarrito, revochi anche quel profilo.
device-link-works = Ha ancora un link valido. In caso di smarrimento o furto del dispositivo, qualcuno potrebbe trovarlo nella sua posta, quindi chieda all’amministratore di revocarlo.
add-title = Aggiungi un dispositivo
add-count = Dispositivi in uso: { $used } su { $limit }.
over-limit = Dispositivi in uso: { $used }. Il limite è { $limit }, quindi non può aggiungere un dispositivo, ma può sostituirne uno.
add-button = Aggiungi questo dispositivo
limit-title = Ha raggiunto il limite di dispositivi
limit-text = Per configurare un altro dispositivo, sostituisca o revochi uno dei suoi.
limit-replaced-text = Per fare spazio, revochi il vecchio profilo { $device }, che è stato sostituito.
limit-link-text = Prima sostituisca o revochi uno dei suoi dispositivi.
replaces-device = Questo link sostituisce il dispositivo { $device }.
account-used-text = Il profilo è stato scaricato. Se non è arrivato, apra i suoi dispositivi e scelga «Sostituisci». Se non lo ha scaricato lei, revochi lì il dispositivo.
account-new-link = Può ottenere un nuovo link nella pagina dei suoi dispositivi.
my-devices = Mostra i miei dispositivi

## Refusals: a title, and its text.

sign-in-unavailable = Al momento non è possibile accedere
sign-in-unavailable-text = Riprovi tra poco. Se il problema persiste, avvisi l’amministratore.
sign-in-failed = Accesso non riuscito
sign-in-lost-text = L’accesso ha richiesto troppo tempo, è iniziato in un altro browser, oppure questo browser rifiuta i cookie. Ricominci da capo.
sign-in-denied-text = L’accesso è stato annullato, o il servizio di accesso aziendale lo ha rifiutato. Se ha bisogno della VPN, si rivolga all’amministratore.
sign-in-invalid-text = Questo server non ha potuto accettare la risposta del servizio di accesso aziendale. Se succede ancora, avvisi l’amministratore.
no-access = Non ha accesso alla VPN
not-admitted-text = Il suo account non è autorizzato a usare la VPN. Chieda l’accesso all’amministratore.
too-many-groups-text = Il suo account è in così tanti gruppi che il servizio di accesso non li ha elencati. Avvisi l’amministratore.
blocked-text = Il suo accesso è bloccato. Si rivolga all’amministratore.
access-ended-text = Il suo ultimo giorno di accesso è passato. Si rivolga all’amministratore.
needs-approval = L’amministratore deve confermare il suo account
name-taken-text = Il nome { $user }, o uno molto simile, è già in uso in questa VPN.
name-unusable-text = Il suo account non ha un nome utilizzabile in questa VPN.
name-unverified-text = L’indirizzo e-mail del suo account non è verificato.
names-unknown-text = Al momento questo server non può verificare se il suo nome è già in uso.
send-code = Invii questo codice all’amministratore, poi acceda di nuovo:
refused-account = Account in uso: { $user }
other-account = Accedi con un altro account
change-refused = Non è stato modificato nulla
other-site-text = La richiesta non proviene dalla sua pagina dei dispositivi, oppure la pagina non è aggiornata.
no-device-text = Questo dispositivo non è tra i suoi. Potrebbe essere già stato revocato.
bad-label-text = Il nome di un dispositivo deve essere una riga di al massimo { $limit } caratteri.
no-new-profile-text = Al momento questo server non può fornirle un profilo. Si rivolga all’amministratore.
change-unknown = Il server non ha finito in tempo
change-unknown-text = Controlli i suoi dispositivi per vedere se la modifica è stata eseguita.
test-finished = Il test è terminato
test-finished-text = Il risultato è nel terminale. Può chiudere questa pagina.

## The mail that asks such a user to renew a profile.

reminder-how = Apra questa pagina sul dispositivo, acceda con l’account aziendale e scelga «Sostituisci».
