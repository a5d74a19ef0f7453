mail-subject = { $name }: VPN profiliniz
mail-title = VPN profiliniz
mail-greeting = Merhaba { $person },
mail-intro = { $name }, { $user } hesabı için bir VPN profili hazırladı.
mail-how = Bağlantıyı VPN’i kullanacak cihazda açın. Sayfa sonraki adımları gösterir.
mail-button = VPN’i kur
mail-address = Düğme çalışmazsa bu adresi tarayıcınıza kopyalayın:
mail-fact = { $label }: { $value }
